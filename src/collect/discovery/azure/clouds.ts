/** The endpoints of each Azure environment. */
export interface AzureCloud {
  readonly authority: string;
  readonly resourceManager: string;
}

const publicCloud = {
  authority: 'https://login.microsoftonline.com',
  resourceManager: 'https://management.azure.com',
};
const government = {
  authority: 'https://login.microsoftonline.us',
  resourceManager: 'https://management.usgovcloudapi.net',
};

const clouds: Readonly<Record<string, AzureCloud>> = {
  AZURECLOUD: publicCloud,
  AZUREPUBLICCLOUD: publicCloud,
  AZUREGERMANCLOUD: publicCloud,
  AZUREUSGOVERNMENT: government,
  AZUREUSGOVERNMENTCLOUD: government,
  AZURECHINACLOUD: {
    authority: 'https://login.chinacloudapi.cn',
    resourceManager: 'https://management.chinacloudapi.cn',
  },
};

export function azureCloud(environment: string): AzureCloud {
  const cloud = clouds[environment.toUpperCase()];
  if (cloud === undefined)
    throw new Error(
      `unknown Azure environment "${environment}"; use AzurePublicCloud, AzureUSGovernment or AzureChinaCloud`,
    );
  return {
    authority: process.env['AZURE_AUTHORITY_HOST'] || cloud.authority,
    resourceManager: process.env['TORCHRING_AZURE_ENDPOINT'] || cloud.resourceManager,
  };
}
