import{a,b,c}from"./chunk-MMZE6CQJ.js";import"./chunk-I2IRL3XD.js";export{a as checkEvidence,b as evidenceHtml,c as evidenceKey};
